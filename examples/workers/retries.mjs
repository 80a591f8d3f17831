// After a 5xx, a probe proves that a write did not happen only once `probe.settle` has passed: 2 minutes by default.
// A job must retry for longer than the outage plus that time. Both policies retry for over 8 minutes. Times are in ms.
export const bullmqRetries = { attempts: 10, backoff: { type: 'exponential', delay: 1000 } };

export const temporalRetries = { maximumAttempts: 22, initialInterval: 1000, backoffCoefficient: 1.3, maximumInterval: 60_000 };
