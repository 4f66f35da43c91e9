import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import io.gravitee.apim.gateway.tests.sdk.AbstractGatewayTest;
import io.gravitee.apim.gateway.tests.sdk.annotations.GatewayTest;
import io.gravitee.apim.gateway.tests.sdk.configuration.GatewayConfigurationBuilder;
import io.gravitee.apim.gateway.tests.sdk.connector.EndpointBuilder;
import io.gravitee.apim.gateway.tests.sdk.connector.EntrypointBuilder;
import io.gravitee.apim.gateway.tests.sdk.runner.GatewayRunner;
import io.gravitee.gateway.api.service.ApiKeyService;
import io.gravitee.gateway.api.service.SubscriptionService;
import io.gravitee.gateway.handlers.api.services.ApiKeyCacheService;
import io.gravitee.gateway.handlers.api.services.SubscriptionCacheService;
import io.gravitee.plugin.endpoint.EndpointConnectorPlugin;
import io.gravitee.plugin.endpoint.http.proxy.HttpProxyEndpointConnectorFactory;
import io.gravitee.plugin.entrypoint.EntrypointConnectorPlugin;
import io.gravitee.plugin.entrypoint.http.proxy.HttpProxyEntrypointConnectorFactory;
import io.gravitee.plugin.policy.PolicyPlugin;
import java.io.File;
import java.net.NetworkInterface;
import java.util.Collections;
import java.util.Map;
import org.springframework.context.ApplicationContext;
import org.springframework.context.support.GenericApplicationContext;

/**
 * Starts Gravitee without a database: {@code Launcher PORT POLICY_FOLDER}.
 *
 * <p>It deploys what {@code index.json} in the working directory lists, and then creates the file {@code ready}.
 */
@GatewayTest
public class Launcher extends AbstractGatewayTest {
    private final Map<String, PolicyPlugin<?>> policies;

    private Launcher(Map<String, PolicyPlugin<?>> policies) {
        this.policies = policies;
    }

    public static void main(String[] arguments) {
        try {
            requireOnlyLoopback();
            new Launcher(Policies.load(new File(arguments[1]))).start(Integer.parseInt(arguments[0]));
        } catch (Throwable failure) {
            failure.printStackTrace();
            // The gateway's threads would keep the process alive.
            Runtime.getRuntime().halt(1);
        }
    }

    /** Gravitee listens on all addresses, and looks for a Kubernetes cluster. */
    private static void requireOnlyLoopback() throws Exception {
        for (NetworkInterface network : Collections.list(NetworkInterface.getNetworkInterfaces())) {
            if (network.isUp() && !network.isLoopback()) {
                throw new IllegalStateException("expected only loopback, found " + network.getName());
            }
        }
    }

    private void start(int port) throws Exception {
        GatewayRunner runner = new GatewayRunner(GatewayConfigurationBuilder.emptyConfiguration(), this);
        runner.configureAndStart(port, port + 1);
        JsonNode index = new ObjectMapper().readTree(new File("index.json"));
        new Subscriptions(index.get("subscriptions")).register(getBean(ApiKeyService.class), getBean(SubscriptionService.class));
        for (JsonNode api : index.get("apis")) {
            try {
                runner.deployForClass("/apis/" + api.asText() + ".json");
            } catch (Exception failure) {
                throw new IllegalArgumentException("cannot deploy " + api + ": " + failure.getMessage(), failure);
            }
        }
        new File("ready").createNewFile();
    }

    /** Replaces the two mocks that requests would call by the services of a production gateway. */
    @Override
    public void setApplicationContext(ApplicationContext context) {
        GenericApplicationContext beans = (GenericApplicationContext) context;
        beans.registerBean("apiKeyService", ApiKeyCacheService.class);
        beans.registerBean("subscriptionService", SubscriptionCacheService.class);
        super.setApplicationContext(context);
    }

    /** Leaves out the SDK's mock server. */
    @Override
    public void init() {}

    @Override
    @SuppressWarnings("rawtypes")
    public void configurePolicies(Map<String, PolicyPlugin> registry) {
        registry.putAll(policies);
    }

    @Override
    public void configureEntrypoints(Map<String, EntrypointConnectorPlugin<?, ?>> registry) {
        registry.put("http-proxy", EntrypointBuilder.build("http-proxy", HttpProxyEntrypointConnectorFactory.class));
    }

    @Override
    public void configureEndpoints(Map<String, EndpointConnectorPlugin<?, ?>> registry) {
        registry.put("http-proxy", EndpointBuilder.build("http-proxy", HttpProxyEndpointConnectorFactory.class));
    }
}
