/** Tests Redis' protocol on real nodes. The file below has the usage. */
import '../../test/system/redis/main.ts';
