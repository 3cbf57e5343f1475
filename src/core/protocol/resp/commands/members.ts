/** The MEMBER command that a node answers. Those that change members are in features/cluster/members.ts. */
import { LOCAL, NO_KEY } from '../../../commands/row.ts';
import { type Answer, localCommands } from '../local.ts';

const list: Answer =
  ({ server }) =>
  (out) => {
    const members = server.members();
    out.array(members.length);
    for (const { id, address, role, state } of members) {
      out.array(4);
      out.integer(id);
      for (const text of [address, role, state]) out.string(text);
    }
  };

// biome-ignore format: a table
export const LOCAL_MEMBER_COMMANDS = localCommands('server', [
  ['MEMBER|LIST', 2, LOCAL, NO_KEY, list, "Returns each member's id, address, role and state"],
]);
