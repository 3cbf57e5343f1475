/** Installs and uses the packages. The file below has the usage. */
import '../../test/system/package/main.ts';
