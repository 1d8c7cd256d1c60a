import { testClientsOf } from './old-clients.ts';
import { testPlannersBeside } from './planners.ts';
import { testUpgradeFrom } from './with-service.ts';

testUpgradeFrom('0.8.0', 7);
testPlannersBeside('0.8.0', 7);
testClientsOf('0.8.0');
