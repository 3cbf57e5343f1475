/** The arguments that concern several groups: zones, tag patterns and spread prefixes. */
import { Option } from 'commander';
import { isZone } from '../../core/placement/record.ts';
import { readSpreadPrefixes, SPREAD_PREFIXES_HELP } from '../../core/spread-prefixes.ts';
import { readTagPatterns, TAG_PATTERNS_HELP } from '../../core/tag-patterns.ts';
import { textParser, valueParser } from '../options/arguments.ts';

export const zoneOption = (): Option =>
  new Option(
    '--zone <name>',
    "this node's machine, rack or zone; with several groups, each has at most one replica in a zone",
  ).argParser(zone);

export const tagPatternsParser = valueParser(TAG_PATTERNS_HELP, readTagPatterns);
export const spreadPrefixesParser = valueParser(SPREAD_PREFIXES_HELP, readSpreadPrefixes);

const zone = textParser(
  'up to 63 letters, digits, dots, dashes and underscores, with a letter or digit first',
  (text) => text === '' || isZone(text),
);
