import { javaTransactionsScenario } from '../support/java.ts';

export default javaTransactionsScenario({
  title: "transactions of 100 records of 100 bytes, one after the other, Kafka's Java client",
  records: 100,
});
