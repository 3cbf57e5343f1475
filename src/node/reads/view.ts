/** This folder owns no field of the node's state. ../common.ts explains views. */
import type { ReadIndexView } from '../feeds/view.ts';
import type { RequestsFields, StoreJobView } from '../requests/view.ts';

export type ReadsView = StoreJobView & Pick<RequestsFields, 'served'> & ReadIndexView;
