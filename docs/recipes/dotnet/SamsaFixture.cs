using System.Diagnostics;
using System.Net.Http.Json;
using System.Text.Json;

/// <summary>Starts a broker for a test class. Needs <c>samsa</c> on the PATH, or <c>SAMSA_EXECUTABLE</c>.</summary>
public sealed class SamsaFixture : IDisposable
{
    private readonly Process process;
    private readonly HttpClient control = new(new HttpClientHandler { UseProxy = false });

    public string BootstrapServers { get; }

    public SamsaFixture()
    {
        var executable = Environment.GetEnvironmentVariable("SAMSA_EXECUTABLE") ?? "samsa";
        // With --parent-pid, Samsa exits even if the test host is killed.
        var arguments = $"start --test --parent-pid {Environment.ProcessId}";
        process = Process.Start(new ProcessStartInfo(executable, arguments) { RedirectStandardOutput = true })!;
        var line = process.StandardOutput.ReadLine() ?? throw new InvalidOperationException("Samsa failed to start");
        var ready = JsonSerializer.Deserialize<JsonElement>(line);
        BootstrapServers = ready.GetProperty("bootstrapServers").GetString()!;
        control.BaseAddress = new Uri(ready.GetProperty("controlUrl").GetString()!);
    }

    /// <summary>Calls a control route, and returns its response if it has one.</summary>
    public async Task<JsonElement> PostAsync(string path, object? fields = null)
    {
        using var response = await control.PostAsJsonAsync(path, fields ?? new { });
        var body = await response.Content.ReadAsStringAsync();
        var json = body == "" ? default : JsonSerializer.Deserialize<JsonElement>(body);
        if (response.IsSuccessStatusCode) return json;
        throw new InvalidOperationException($"POST {path}: {json.GetProperty("detail")}");
    }

    public void Dispose()
    {
        // The data is in memory, so there is nothing to clean up.
        process.Kill(entireProcessTree: true);
        process.Dispose();
        control.Dispose();
    }
}
