/** Process exit statuses. A status above 128 means that a signal ended the process. */
export const EXIT = {
  OK: 0,
  ERROR: 1,
  USAGE: 2,
  NOT_FOUND: 3,
  PRECONDITION_FAILED: 4,
  UNAVAILABLE: 5,
  OUTCOME_UNKNOWN: 6,
  NOT_AUTHORISED: 7,
  OVERLOADED: 8,
  CLUSTER_UNHEALTHY: 9,
  VIOLATION_FOUND: 10,
} as const;
export type ExitStatus = (typeof EXIT)[keyof typeof EXIT];
