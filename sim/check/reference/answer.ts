/** A command's result. In a session's cache, `value` is null if it was not kept. */
export interface Answer {
  readonly status: number;
  readonly revision: number;
  readonly value: string | null;
}

export const answer = (status: number, revision = 0, value = ''): Answer => ({
  status,
  revision,
  value,
});
