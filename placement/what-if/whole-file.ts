import {
  assignmentFields,
  brokerFields,
  policyFields,
  resourceFields,
  type ClusterFile,
  type FieldTable,
} from '../model/index.ts';

/** Throws a TypeError for a file that came from `JSON.parse` and so lacks its defaults. */
export function checkWhole({ brokers, resources, assignments, policy }: Partial<ClusterFile>): void {
  const parts: [string, FieldTable, readonly object[] | undefined][] = [
    ['brokers', brokerFields, brokers],
    ['resources', resourceFields, resources],
    ['assignments', assignmentFields, assignments],
    ['policy', policyFields, policy && [policy]],
  ];
  for (const [name, fields, rows] of parts) {
    const keys = Object.keys(fields).filter((key) => fields[key]?.optional !== true);
    if (rows?.every((row) => keys.every((key) => key in row)) === true) continue;
    throw new TypeError(
      `the file lacks the defaults of its ${name}: read it with parseClusterFile of evenkeel/cluster-file`,
    );
  }
}
