import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpClient;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.core.http.RequestOptions;
import io.vertx.kafka.client.consumer.KafkaConsumer;
import io.vertx.kafka.client.producer.KafkaProducer;
import io.vertx.kafka.client.producer.KafkaProducerRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.GeneralSecurityException;
import java.util.Base64;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;
import javax.crypto.Mac;
import javax.crypto.spec.SecretKeySpec;

/**
 * Serves /TOPIC: POST produces the body, GET streams the records as events, and GET with ?callback=URL&count=N posts them
 * there. It has no plans, policies or metrics.
 */
public class Bridge {
    /** The argument is a file with the host, the port and the bootstrap servers. */
    public static void main(String[] arguments) throws Exception {
        String[] settings = Files.readString(Path.of(arguments[0])).split(" ");
        Vertx vertx = Vertx.vertx();
        Map<String, String> cluster = Map.of("bootstrap.servers", settings[2]);
        // On the event loop, so that the producer and the server share it.
        vertx.runOnContext(started -> {
            KafkaProducer<byte[], byte[]> producer = KafkaProducer.create(vertx, cluster, byte[].class, byte[].class);
            vertx.createHttpServer().requestHandler(request -> {
                if (request.method() == HttpMethod.POST) {
                    publish(producer, request);
                } else if (request.getParam("callback") != null) {
                    push(vertx, cluster, request);
                } else {
                    subscribe(vertx, cluster, request);
                }
            }).listen(Integer.parseInt(settings[1]), settings[0]);
        });
    }

    static void publish(KafkaProducer<byte[], byte[]> producer, HttpServerRequest request) {
        request.body()
            .compose(body -> producer.send(KafkaProducerRecord.create(request.path().substring(1), body.getBytes())))
            .onComplete(sent -> request.response().setStatusCode(sent.succeeded() ? 202 : 500).end());
    }

    static KafkaConsumer<byte[], byte[]> newConsumer(Vertx vertx, Map<String, String> cluster) {
        Map<String, String> settings = new HashMap<>(cluster);
        settings.put("group.id", UUID.randomUUID().toString());
        settings.put("auto.offset.reset", "earliest");
        return KafkaConsumer.create(vertx, settings, byte[].class, byte[].class);
    }

    /** Posts one record at a time, signed. It has no retries, and commits on the client's timer. */
    static void push(Vertx vertx, Map<String, String> cluster, HttpServerRequest request) {
        Mac mac;
        try {
            mac = Mac.getInstance("HmacSHA256");
            mac.init(new SecretKeySpec(new byte[32], "HmacSHA256"));
        } catch (GeneralSecurityException error) {
            throw new IllegalStateException(error);
        }
        RequestOptions callback = new RequestOptions().setMethod(HttpMethod.POST).setAbsoluteURI(request.getParam("callback"));
        long last = Long.parseLong(request.getParam("count")) - 1;
        HttpClient client = vertx.createHttpClient();
        KafkaConsumer<byte[], byte[]> consumer = newConsumer(vertx, cluster);
        consumer.pause().handler(record -> {
            String id = "msg_" + record.offset();
            String timestamp = Long.toString(System.currentTimeMillis() / 1000);
            mac.update((id + "." + timestamp + ".").getBytes());
            String signature = "v1," + Base64.getEncoder().encodeToString(mac.doFinal(record.value()));
            client.request(callback)
                .compose(post -> post.putHeader("webhook-id", id).putHeader("webhook-timestamp", timestamp)
                    .putHeader("webhook-signature", signature).send(Buffer.buffer(record.value())).compose(sent -> sent.body()))
                .onSuccess(body -> {
                    if (record.offset() < last) {
                        consumer.fetch(1);
                    } else {
                        consumer.close();
                        client.close();
                    }
                });
        });
        consumer.subscribe(request.path().substring(1)).onSuccess(subscribed -> consumer.fetch(1));
        request.response().end();
    }

    static void subscribe(Vertx vertx, Map<String, String> cluster, HttpServerRequest request) {
        KafkaConsumer<byte[], byte[]> consumer = newConsumer(vertx, cluster);
        HttpServerResponse response = request.response().setChunked(true).putHeader("Content-Type", "text/event-stream");
        response.write("retry: 1000\n\n");
        response.drainHandler(drained -> consumer.resume());
        response.closeHandler(closed -> consumer.close());
        consumer.handler(record -> {
            Buffer event = Buffer.buffer(record.value().length + 32).appendString("event: message\ndata: ");
            response.write(event.appendBytes(record.value()).appendString("\n\n"));
            if (response.writeQueueFull()) {
                consumer.pause();
            }
        });
        consumer.subscribe(request.path().substring(1));
    }
}
