using Confluent.Kafka;
using Xunit;

public class OrdersTest(SamsaFixture samsa) : IClassFixture<SamsaFixture>, IAsyncLifetime
{
    public Task InitializeAsync() => Task.CompletedTask;

    // Empties the broker after each test, and fails the test if a fault has never fired.
    public Task DisposeAsync() => samsa.PostAsync("/reset");

    [Fact]
    public async Task AnOrderIsStoredOnceIfItsAcknowledgementIsLost()
    {
        await samsa.PostAsync("/faults", new { api = "Produce", after = true, disconnect = true, count = 1 });

        var config = new ProducerConfig { BootstrapServers = samsa.BootstrapServers, EnableIdempotence = true };
        using var producer = new ProducerBuilder<Null, string>(config).Build();
        await producer.ProduceAsync("orders", new() { Value = "tea" });

        var topic = await samsa.PostAsync("/topics/orders/wait", new { count = 1 });
        var order = Assert.Single(topic.GetProperty("records").EnumerateArray());
        Assert.Equal("tea", order.GetProperty("value").GetString());
    }

    [Fact]
    public async Task AnOrderIsConsumedAndCommitted()
    {
        await samsa.PostAsync("/topics/orders/records", new { records = new[] { new { value = "milk" } } });

        var config = new ConsumerConfig
        {
            BootstrapServers = samsa.BootstrapServers,
            GroupId = "billing",
            AutoOffsetReset = AutoOffsetReset.Earliest,
        };
        using var consumer = new ConsumerBuilder<Ignore, string>(config).Build();
        consumer.Subscribe("orders");
        Assert.Equal("milk", consumer.Consume(TimeSpan.FromMinutes(1))?.Message.Value);
        consumer.Close();

        await samsa.PostAsync("/groups/billing/wait");
    }
}
