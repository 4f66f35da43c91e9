import io.vertx.core.Vertx;
import io.vertx.core.buffer.Buffer;
import io.vertx.core.http.HttpMethod;
import io.vertx.core.http.HttpServerRequest;
import io.vertx.core.http.HttpServerResponse;
import io.vertx.kafka.client.consumer.KafkaConsumer;
import io.vertx.kafka.client.producer.KafkaProducer;
import io.vertx.kafka.client.producer.KafkaProducerRecord;
import java.nio.file.Files;
import java.nio.file.Path;
import java.util.HashMap;
import java.util.Map;
import java.util.UUID;

/** Serves /TOPIC: POST produces the body, GET streams the records as events. It has no plans, policies or metrics. */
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

    static void subscribe(Vertx vertx, Map<String, String> cluster, HttpServerRequest request) {
        Map<String, String> settings = new HashMap<>(cluster);
        settings.put("group.id", UUID.randomUUID().toString());
        settings.put("auto.offset.reset", "earliest");
        KafkaConsumer<byte[], byte[]> consumer = KafkaConsumer.create(vertx, settings, byte[].class, byte[].class);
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
