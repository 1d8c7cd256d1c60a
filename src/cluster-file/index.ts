export { andMore, parseBounded } from './bounded.ts';
export { exportCluster } from './export.ts';
export { checkEventLimits } from './events/limits.ts';
export { parseEvents } from './events/parse.ts';
export { parseClusterFile, readClusterFile } from './parse.ts';
export { inputSchemas, rowSchema, type ValueSchemas } from './table-schema.ts';
export { FILE_VALUES } from './schema.ts';
export {
  checkListedOnce,
  joinListed,
  parseResourceFile,
  type Listed,
  type ListedResource,
  type ListedSetting,
} from './resource-file.ts';
export { recoverCluster } from './recover.ts';
export { parseStoreReport } from './store-report.ts';
