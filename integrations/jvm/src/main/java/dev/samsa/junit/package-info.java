/**
 * A Kafka broker or cluster for tests. Start with {@link dev.samsa.junit.SamsaTest}, or with
 * {@link dev.samsa.junit.SamsaBroker#builder()} outside JUnit.
 */
package dev.samsa.junit;
