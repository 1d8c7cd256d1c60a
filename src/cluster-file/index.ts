export { exportCluster } from './export.ts';
export { checkEventLimits } from './event-limits.ts';
export { parseEvents } from './events.ts';
export { parseClusterFile, readClusterFile } from './parse.ts';
export { inputSchemas, rowSchema, type ValueSchemas } from './table-schema.ts';
export { FILE_VALUES } from './schema.ts';
export { checkListedOnce, parseResourceFile, type ListedResource } from './resource-file.ts';
export { recoverCluster } from './recover.ts';
export { parseStoreReport } from './store-report.ts';
