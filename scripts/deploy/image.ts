/** Builds and runs the Dockerfile's image. The file below has the usage. */
import '../../test/system/deploy/image.ts';
