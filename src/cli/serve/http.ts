/** The flags of `kv serve` that say how browsers reach the nodes. */
import { InvalidArgumentError, Option } from 'commander';
import { urlFrom } from '../../operator/http/members.ts';
import { ANONYMOUS_FROM } from '../../operator/http/origins.ts';

export function serveHttpOptions(): Option[] {
  return [
    new Option(
      '--http-url <pattern>',
      "the URL at which browsers reach each node's HTTP port; may contain {id}, {host} and {port}",
    ).argParser(urlPattern),
    new Option(
      '--http-anonymous <from>',
      'from where HTTP clients may reach keys, the console and logs without a login',
    )
      .choices(ANONYMOUS_FROM)
      .default('loopback'),
  ];
}

function urlPattern(text: string): string {
  const filled = urlFrom(text, { node: 1, host: 'host', port: 1 });
  if (/^https?:\/\/[^\s{}@?#]+$/.test(filled) && URL.canParse(filled))
    return text.replace(/\/+$/, '');
  throw new InvalidArgumentError(
    'Expected a URL such as http://127.0.0.1:{port} or https://kv{id}.example.com.',
  );
}
