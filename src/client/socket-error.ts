/** Why a connection of a command-line tool failed. The client library is in clients/js. */

/** With several addresses behind one name Node reports a list, which has no message of its own. */
export function reasonOf(error: Error): string {
  const [first] = error instanceof AggregateError ? error.errors : [];
  return first instanceof Error ? first.message : error.message;
}
