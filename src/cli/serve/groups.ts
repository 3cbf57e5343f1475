/** The arguments that concern several groups: zones and tag patterns. */
import { Option } from 'commander';
import { isZone } from '../../core/placement/record.ts';
import { readTagPatterns, TAG_PATTERNS_HELP } from '../../core/tag-patterns.ts';
import { textParser, valueParser } from '../options/arguments.ts';

export const zoneOption = (): Option =>
  new Option(
    '--zone <name>',
    "with groups: this node's machine, rack or zone; a group has one replica in it at most",
  ).argParser(zone);

export const tagPatternsParser = valueParser(TAG_PATTERNS_HELP, readTagPatterns);

const zone = textParser(
  'up to 63 letters, digits, dots, dashes and underscores, with a letter or digit first',
  (text) => text === '' || isZone(text),
);
