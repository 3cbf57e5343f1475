/** Bugs that let a revoked right live on, or an action go unrecorded. */
import { mutantsOf } from './mutant.ts';

export const ACCESS_MUTANTS = mutantsOf('cluster', [
  {
    id: 'ACL1',
    tier: 2,
    violates: [],
    also: ['access'],
    note: 'an open connection keeps the rights of its login',
    edits: [
      {
        file: 'src/node/clients/logins.ts',
        find: 'for (const connection of this.#connections.all()) this.#update(connection);',
        replace: '',
      },
    ],
  },
  {
    id: 'ACL2',
    tier: 'directed',
    violates: [],
    also: ['access'],
    note: 'a node keeps its users when it loads a snapshot',
    edits: [{ file: 'src/core/engine/changes.ts', find: 'state.catalogChanges++;', replace: '' }],
  },
  {
    id: 'ETCD17',
    tier: 'directed',
    violates: [],
    also: ['state-machine-safety'],
    note: "etcd's root can set the password of a user who has Redis keys",
    edits: [
      {
        file: 'src/core/features/etcd/auth/table.ts',
        find: ' && !hasCommands && keys.length + channels.length === 0',
        replace: '',
      },
    ],
  },
  {
    id: 'ETCD18',
    tier: 'directed',
    violates: [],
    also: ['access'],
    note: 'a user keeps the permissions that its role has lost',
    edits: [{ file: 'src/core/access/users.ts', find: ' && hasSameGrants', replace: '' }],
  },
  {
    id: 'AUDIT1',
    tier: 'directed',
    violates: [],
    also: ['state-machine-safety'],
    note: 'a flush leaves no record in the audit trail',
    edits: [
      {
        file: 'src/core/features/audit/trail.ts',
        find: "actions.some((it) => it.kind === 'flush' && it.database === database)",
        replace: 'true',
      },
    ],
  },
]);
