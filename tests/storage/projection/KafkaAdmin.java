// Administers the brokers of the Kafka tests: `java KafkaAdmin.java BROKER COMMAND NUMBER...`.

import java.util.List;
import java.util.Map;
import org.apache.kafka.clients.admin.Admin;
import org.apache.kafka.clients.admin.NewPartitions;
import org.apache.kafka.clients.admin.NewTopic;
import org.apache.kafka.common.quota.ClientQuotaAlteration;
import org.apache.kafka.common.quota.ClientQuotaEntity;

class KafkaAdmin {
    static final String TOPIC = "accounts";

    public static void main(String[] args) throws Exception {
        int number = Integer.parseInt(args[2]);
        try (Admin admin = Admin.create(Map.<String, Object>of("bootstrap.servers", args[0]))) {
            switch (args[1]) {
                case "create" -> {
                    NewTopic topic = new NewTopic(TOPIC, number, Short.parseShort(args[3]));
                    admin.createTopics(List.of(topic)).all().get();
                }
                case "partitions" ->
                    admin.createPartitions(Map.of(TOPIC, NewPartitions.increaseTo(number))).all().get();
                case "quota" -> {
                    var client = new ClientQuotaEntity(Map.of(ClientQuotaEntity.CLIENT_ID, "akt"));
                    var rate = new ClientQuotaAlteration.Op("producer_byte_rate", (double) number);
                    admin.alterClientQuotas(List.of(new ClientQuotaAlteration(client, List.of(rate)))).all().get();
                }
                default -> throw new IllegalArgumentException(args[1]);
            }
        }
    }
}
