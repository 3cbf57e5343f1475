/** The values of --s3-credentials. The flags need them without loading the S3 library. */
export const CREDENTIAL_SOURCES = [
  'environment',
  'profile',
  'web-identity',
  'container',
  'instance',
] as const;
export type CredentialSource = (typeof CREDENTIAL_SOURCES)[number];
