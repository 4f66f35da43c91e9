import com.fasterxml.jackson.databind.JsonNode;
import io.gravitee.gateway.api.service.ApiKey;
import io.gravitee.gateway.api.service.ApiKeyService;
import io.gravitee.gateway.api.service.Subscription;
import io.gravitee.gateway.api.service.SubscriptionService;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/** The subscriptions and API keys that a gateway otherwise reads from its database. */
record Subscriptions(JsonNode entries) {
    void register(ApiKeyService keys, SubscriptionService subscriptions) {
        for (JsonNode entry : entries) {
            subscriptions.register(subscription(entry));
            if (entry.has("apiKey")) {
                keys.register(key(entry));
            }
        }
    }

    private static ApiKey key(JsonNode entry) {
        Subscription subscription = subscription(entry);
        ApiKey key = new ApiKey();
        key.setKey(entry.get("apiKey").asText());
        key.setApi(subscription.getApi());
        key.setPlan(subscription.getPlan());
        key.setApplication(subscription.getApplication());
        key.setSubscription(subscription.getId());
        key.setActive(true);
        return key;
    }

    private static Subscription subscription(JsonNode entry) {
        Map<String, String> metadata = new HashMap<>();
        entry.get("metadata").fields().forEachRemaining(field -> metadata.put(field.getKey(), field.getValue().asText()));
        Subscription subscription = new Subscription();
        subscription.setId(UUID.nameUUIDFromBytes(entry.toString().getBytes()).toString());
        subscription.setApi(entry.get("api").asText());
        subscription.setPlan(entry.get("plan").asText());
        subscription.setApplication(entry.get("app").asText());
        subscription.setClientId(entry.get("clientId").asText());
        subscription.setStatus("ACCEPTED");
        subscription.setMetadata(metadata);
        return subscription;
    }
}
