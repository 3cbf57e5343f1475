/** For all tests of a file: a cluster that requires TLS, with users and with `default` off. */
import { writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { afterAll, beforeAll, expect } from 'vitest';
import type { Access } from '../../client/access.ts';
import { ConnectionLost } from '../../client/resp-connection.ts';
import { openResp } from '../../client/resp-login.ts';
import { textOf } from '../../core/protocol/resp/client.ts';
import { DaemonLog } from '../../runtime/log/log.ts';
import { TestAuthority } from '../../runtime/testing/certificates.ts';
import { until } from '../../runtime/testing/cluster.ts';
import { Stage } from '../../runtime/testing/stage.ts';
import { Console } from '../client/console.ts';
import { COMMANDS, complete } from '../client/help.ts';

/** Of the user `app`, who has the keys and channels `app:*`. `admin` has only a certificate. */
export const PASSWORD = 'app: sésame';

export class ClosedStage extends Stage {
  authority!: TestAuthority;
  readonly logs: DaemonLog[] = [];

  get passwordFile(): string {
    return join(this.directory, 'password');
  }

  /** With the certificate of `user`. Null: with none. */
  async access(user: string | null): Promise<Access> {
    const { cert = null, key = null } = user === null ? {} : await this.authority.user(user);
    const tls = { caFile: this.authority.ca, certFile: cert, keyFile: key, serverName: null };
    return { tls, login: null };
  }

  /** Runs a command that can be repeated, as `admin`. Returns when every node has applied it. */
  async run(...words: string[]): Promise<void> {
    const access = await this.access('admin');
    await until(async () => {
      const connection = await openResp(this.address(1), access, 60_000).catch((error) => {
        if (!(error instanceof ConnectionLost)) throw error;
        return null;
      });
      const reply = await connection?.call(...words.map((word) => Buffer.from(word)));
      connection?.close();
      if (reply?.kind === '-') expect(textOf(reply)).not.toMatch(/^(ERR|NOPERM) /);
      return reply !== undefined && reply.kind !== '-';
    });
    await this.settle();
    await until(() =>
      this.members.every(({ daemon }) => daemon.node.state.connections.logins.users.isKnown),
    );
  }

  async bootClosed(count: number): Promise<void> {
    this.authority = await TestAuthority.create(join(this.directory, 'tls'));
    writeFileSync(this.passwordFile, `${PASSWORD}\r\n`);
    await this.boot(count, {
      hasUsualPorts: true,
      tls: { mode: 'require', authority: this.authority },
      daemon: () => {
        const log = DaemonLog.silent();
        this.logs.push(log);
        return {
          log,
          grammar: { commands: COMMANDS, complete, open: (connector) => new Console(connector) },
        };
      },
    });
    await this.settle();
    await this.run('ACL', 'SETUSER', 'admin', 'on', '~*', '&*', '+@all');
    await this.run(
      'ACL',
      'SETUSER',
      'app',
      'on',
      `>${PASSWORD}`,
      '~app:*',
      '&app:*',
      '+@all',
      '-@admin',
    );
    await this.run('ACL', 'SETUSER', 'default', 'off');
  }
}

export function closedStageOfAll(count: number): ClosedStage {
  const stage = new ClosedStage();
  beforeAll(async () => {
    await stage.open();
    await stage.bootClosed(count);
  });
  afterAll(() => stage.close());
  return stage;
}
