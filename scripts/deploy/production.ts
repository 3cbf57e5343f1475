/** Follows docs/production.md. The file below has the usage. */
import '../../test/system/deploy/production.ts';
