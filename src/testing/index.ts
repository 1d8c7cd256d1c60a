/** A real cluster inside the process of a test, for the authors of sharded services. */
export { startTestCluster, type TestCluster, type TestClusterOptions } from './test-cluster.ts';
