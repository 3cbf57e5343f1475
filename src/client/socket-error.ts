/** Why a connection of a command-line tool failed. The client library is in clients/js. */

export function reasonOf(error: Error): string {
  // With several addresses behind one name Node reports a list, which has no message of its own.
  if (error instanceof AggregateError) return error.errors.map(reasonOf).join(', ');
  // OpenSSL's message has its source file and line.
  return 'library' in error && 'reason' in error ? `TLS: ${error.reason}` : error.message;
}
