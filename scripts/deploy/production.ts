/** Follows the production guide in docs/operate. The file below has the usage. */
import '../../test/system/deploy/production.ts';
