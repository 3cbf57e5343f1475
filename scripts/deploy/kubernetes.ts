/** Applies the Kubernetes manifest. The file below has the usage. */
import '../../test/system/deploy/kubernetes.ts';
