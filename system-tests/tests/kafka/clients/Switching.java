import java.time.*;
import java.util.*;
import org.apache.kafka.clients.admin.*;
import org.apache.kafka.clients.consumer.*;
import org.apache.kafka.clients.producer.*;
import org.apache.kafka.common.*;
import org.apache.kafka.common.errors.*;
import org.apache.kafka.common.serialization.*;

/**
 * Switches an API to another cluster and back, under open transactions and a share consumer. Arguments: the gateway, two
 * unused clusters, the API's definition with SERVERS for its cluster, and the command that deploys its input.
 */
public class Switching {
    static final Duration TIMEOUT = Duration.ofMinutes(2), POLL = Duration.ofMillis(500);
    static final List<String> failures = new ArrayList<>();
    static String gateway, definition;
    static List<String> command;

    public static void main(String[] arguments) throws Exception {
        gateway = arguments[0];
        definition = arguments[3];
        command = List.of(arguments).subList(4, arguments.length);
        String first = arguments[1], second = arguments[2];
        for (String cluster : List.of(first, second)) {
            try (Admin admin = Admin.create(Map.of("bootstrap.servers", cluster))) {
                admin.createTopics(List.of(topic("forth"), topic("back"), topic("jobs"))).all().get();
            }
        }
        deploy(first);
        var worker = shareConsumer();
        awaitJob(worker, first);
        // These producers have their cluster's IDs, and those of the second switch have the edge's.
        switchInTransactions("forth", first, second);
        awaitJob(worker, second);
        switchInTransactions("back", second, first);
        awaitJob(worker, first);
        failures.forEach(System.err::println);
        System.exit(failures.size());
    }

    static void switchInTransactions(String topic, String from, String to) throws Exception {
        // The other cluster knows two transactional IDs from an earlier use. It would take the commit of the first for a
        // retry, and commit the later half of the second.
        commit(to, topic + "-retried", topic, "earlier");
        begin(to, topic + "-continued").close();
        begin(to, topic + "-unrelated").close();
        Map<String, Producer<String, String>> open = new LinkedHashMap<>();
        for (String name : List.of("retried", "continued", "unknown")) {
            open.put(name, begin(gateway, topic + "-" + name));
            open.get(name).send(new ProducerRecord<>(topic, 0, null, name)).get();
        }
        for (String id : List.of(topic + "-retried", topic + "-continued")) {
            check(producerId(from, id) == producerId(to, id), id + " needs the same producer ID in both clusters");
        }
        deploy(to);
        // Once this has arrived, the edge has switched.
        commit(gateway, topic + "-unrelated", topic, "later");
        open.forEach((name, producer) -> {
            try {
                if (name.equals("continued")) producer.send(new ProducerRecord<>(topic, 1, null, "half"));
                producer.commitTransaction();
                failures.add(topic + ": the transaction " + name + " was reported as committed");
            } catch (KafkaException error) {
                check(isFenced(error), topic + ": the transaction " + name + " has failed with " + error);
            }
            producer.close(Duration.ZERO);
        });
        commit(gateway, topic + "-continued", topic, "repeated");
        List<String> stored = committed(to, topic);
        check(stored.equals(List.of("earlier", "earlier", "later", "later", "repeated", "repeated")), topic + " has " + stored);
    }

    static boolean isFenced(Throwable error) {
        return error instanceof ProducerFencedException || error instanceof InvalidProducerEpochException
            || (error != null && isFenced(error.getCause()));
    }

    static Producer<String, String> begin(String servers, String id) {
        var producer = producer(Map.of("bootstrap.servers", servers, "transactional.id", id, "transaction.timeout.ms", 600_000));
        producer.initTransactions();
        producer.beginTransaction();
        return producer;
    }

    /** Commits a record in each partition, and a group's offset. */
    static void commit(String servers, String id, String topic, String value) {
        try (var producer = begin(servers, id); var consumer = consumer(servers)) {
            for (int partition : List.of(0, 1)) producer.send(new ProducerRecord<>(topic, partition, null, value));
            producer.sendOffsetsToTransaction(Map.of(new TopicPartition(topic, 0), new OffsetAndMetadata(0)), consumer.groupMetadata());
            producer.commitTransaction();
        }
    }

    static List<String> committed(String cluster, String topic) {
        List<String> values = new ArrayList<>();
        try (var consumer = consumer(cluster)) {
            consumer.assign(List.of(new TopicPartition(topic, 0), new TopicPartition(topic, 1)));
            consumer.seekToBeginning(List.of());
            Instant deadline = Instant.now().plus(TIMEOUT);
            while (Collections.frequency(values, "repeated") < 2 && Instant.now().isBefore(deadline)) {
                consumer.poll(POLL).forEach(record -> values.add(record.value()));
            }
        }
        Collections.sort(values);
        return values;
    }

    static long producerId(String cluster, String id) throws Exception {
        try (Admin admin = Admin.create(Map.of("bootstrap.servers", cluster))) {
            return admin.describeTransactions(List.of(id)).description(id).get().producerId();
        }
    }

    static ShareConsumer<String, String> shareConsumer() {
        Map<String, Object> settings = Map.of("bootstrap.servers", gateway, "group.id", "workers");
        var consumer = new KafkaShareConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
        consumer.subscribe(List.of("jobs"));
        return consumer;
    }

    /** A new share group starts at the end of the log, so this writes until a record arrives. */
    static void awaitJob(ShareConsumer<String, String> worker, String cluster) throws Exception {
        String job = UUID.randomUUID().toString();
        try (var producer = producer(Map.of("bootstrap.servers", cluster, "enable.idempotence", false))) {
            for (Instant deadline = Instant.now().plus(TIMEOUT); Instant.now().isBefore(deadline); ) {
                producer.send(new ProducerRecord<>("jobs", job)).get();
                for (var record : worker.poll(POLL)) {
                    if (record.value().equals(job)) return;
                }
            }
        }
        failures.add("the share consumer reads nothing from " + cluster);
    }

    static Producer<String, String> producer(Map<String, Object> settings) {
        return new KafkaProducer<>(settings, new StringSerializer(), new StringSerializer());
    }

    static Consumer<String, String> consumer(String servers) {
        Map<String, Object> settings = Map.of(
            "bootstrap.servers", servers, "group.id", "readers", "enable.auto.commit", false, "isolation.level", "read_committed");
        return new KafkaConsumer<>(settings, new StringDeserializer(), new StringDeserializer());
    }

    static NewTopic topic(String name) {
        return new NewTopic(name, 2, (short) 1);
    }

    static void deploy(String cluster) throws Exception {
        Process process = new ProcessBuilder(command).inheritIO().redirectInput(ProcessBuilder.Redirect.PIPE).start();
        try (var input = process.getOutputStream()) {
            input.write(definition.replace("SERVERS", cluster).getBytes());
        }
        if (process.waitFor() != 0) throw new IllegalStateException("the deployment has failed");
    }

    static void check(boolean holds, String failure) {
        if (!holds) failures.add(failure);
    }
}
