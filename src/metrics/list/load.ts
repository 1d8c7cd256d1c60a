import { gauge } from '../metric.ts';

export const LOAD_METRICS = [
  gauge(
    'broker_load',
    'Smoothed load of the shards that a broker leads, in the unit that brokers report',
    ({ placement }) => placement.load.brokers.map(({ broker, load }) => [{ broker }, load]),
    { broker: [] },
  ),
  gauge(
    'broker_load_bound',
    "A broker's load if load were as balanced as it can be. 0 if it has no share",
    ({ placement }) => placement.load.brokers.map(({ broker, bound }) => [{ broker }, bound ?? 0]),
    { broker: [] },
  ),
  gauge(
    'broker_load_fair_share',
    "A broker's bound without the hot shards and zones that other brokers must carry. 0 if it has no share",
    ({ placement }) => placement.load.brokers.map(({ broker, fairShare }) => [{ broker }, fairShare ?? 0]),
    { broker: [] },
  ),
  gauge(
    'broker_overloaded',
    '1 if a broker has 1.25 times its fair share of load or more, and not only because it leads more shards',
    ({ placement }) =>
      placement.load.brokers.map(({ broker, overloaded }) => [{ broker }, Number(overloaded)]),
    { broker: [] },
  ),
  gauge(
    'broker_size_bytes',
    'Known sizes of the copies on a broker',
    ({ placement }) => placement.load.brokers.map(({ broker, sizeBytes }) => [{ broker }, sizeBytes]),
    { broker: [] },
  ),
  gauge(
    'placement_load_ratio',
    'Load of the busiest broker divided by its bound. 0 without any load',
    ({ placement }) => placement.load.busiest?.ratio ?? 0,
  ),
  gauge(
    'placement_hottest_shard_load',
    'Load of the hottest shard',
    ({ placement }) => placement.load.hottest[0]?.load ?? 0,
  ),
  gauge(
    'placement_measured_shards',
    'Shards that have a load',
    ({ placement }) => placement.load.measuredShards,
  ),
];
