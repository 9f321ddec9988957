package org.apache.kafka.connect.mirror;

import com.fasterxml.jackson.databind.JsonNode;
import com.fasterxml.jackson.databind.ObjectMapper;
import com.fasterxml.jackson.dataformat.yaml.YAMLFactory;
import java.io.File;
import java.lang.reflect.Field;
import java.util.*;
import org.apache.kafka.common.utils.Utils;

/**
 * Prints what MirrorMaker 2's own classes make of configuration files: "FILE SOURCE-BROKERS TARGET-BROKERS FACT". The arguments are the
 * topics and the groups to try, each joined by commas, and the files.
 */
public class Reading {
    static String[] topics, groups;

    public static void main(String[] args) throws Exception {
        topics = args[0].split(",");
        groups = args[1].split(",");
        for (String file : Arrays.copyOfRange(args, 2, args.length)) {
            for (Map<String, String> connector : file.endsWith(".properties") ? dedicated(file) : documents(file)) {
                describe(file, connector);
            }
        }
        for (String key : config(new HashMap<>(Map.of("clusters", "a"))).allConfigNames()) System.out.println("> key " + key);
    }

    static MirrorMakerConfig config(Map<String, String> props) {
        props.put("plugin.discovery", "service_load"); // the default scans the class path for seconds
        return new MirrorMakerConfig(props);
    }

    static List<Map<String, String>> dedicated(String file) throws Exception {
        MirrorMakerConfig config = config(Utils.propsToStringMap(Utils.loadProps(file)));
        List<Map<String, String>> connectors = new ArrayList<>();
        for (SourceAndTarget pair : config.clusterPairs()) {
            for (Class<?> c : List.of(MirrorSourceConnector.class, MirrorCheckpointConnector.class)) {
                connectors.add(config.transform(config.connectorBaseConfig(pair, c)));
            }
        }
        return connectors;
    }

    static List<Map<String, String>> documents(String file) throws Exception {
        ObjectMapper mapper = file.endsWith(".json") ? new ObjectMapper() : new ObjectMapper(new YAMLFactory());
        List<Map<String, String>> connectors = new ArrayList<>();
        for (JsonNode document : mapper.readValues(mapper.createParser(new File(file)), JsonNode.class).readAll()) {
            for (JsonNode n : document.isArray() ? document : document.has("items") ? document.get("items") : List.of(document)) {
                if (!n.has("kind")) connectors.add(keys(n.has("config") ? n.get("config") : n));
                for (JsonNode mirror : n.path("spec").path("mirrors")) operator(n.get("spec"), mirror, connectors);
            }
        }
        return connectors;
    }

    static Map<String, String> keys(JsonNode section) {
        Map<String, String> keys = new HashMap<>();
        section.fieldNames().forEachRemaining(name -> keys.put(name, section.get(name).asText()));
        return keys;
    }

    /** Adds the connectors that Strimzi's operator creates for a mirror, without their logins. */
    static void operator(JsonNode spec, JsonNode mirror, List<Map<String, String>> connectors) {
        for (String kind : List.of("Source", "Checkpoint")) {
            JsonNode connector = mirror.get(kind.toLowerCase() + "Connector");
            if (connector == null) continue;
            Map<String, String> keys = new HashMap<>(Map.of("connector.class", "Mirror" + kind + "Connector", "name", kind));
            for (String side : List.of("source", "target")) {
                JsonNode cluster = mirror.has(side) ? mirror.get(side) : spec.get(side);
                for (JsonNode c : spec.path("clusters")) if (c.get("alias").equals(mirror.get(side + "Cluster"))) cluster = c;
                keys.put(side + ".cluster.alias", cluster.get("alias").asText());
                keys.put(side + ".cluster.bootstrap.servers", cluster.get("bootstrapServers").asText());
            }
            keys.putAll(keys(connector.path("config")));
            for (String what : List.of("topics", "groups")) {
                for (String list : List.of("", "Blacklist", "Exclude")) {
                    JsonNode pattern = mirror.get(what + list + "Pattern");
                    if (pattern != null) keys.put(list.isEmpty() ? what : what + ".exclude", pattern.asText());
                }
            }
            connectors.add(keys);
        }
    }

    static void describe(String file, Map<String, String> keys) throws Exception {
        keys.putIfAbsent("name", "connector");
        for (String what : List.of("topics", "groups")) { // Kafka 4.0 removed the older name
            if (keys.containsKey(what + ".blacklist")) keys.putIfAbsent(what + ".exclude", keys.get(what + ".blacklist"));
        }
        MirrorSourceConfig source = new MirrorSourceConfig(keys);
        if (!source.enabled()) return;
        String flow = "> " + file + " " + keys.get("source.cluster.bootstrap.servers").replace(" ", "") + " "
            + keys.get("target.cluster.bootstrap.servers").replace(" ", "") + " ";
        if (keys.get("connector.class").endsWith("SourceConnector")) {
            MirrorSourceConnector connector = new MirrorSourceConnector();
            set(connector, "sourceAndTarget", new SourceAndTarget(source.sourceClusterAlias(), source.targetClusterAlias()));
            set(connector, "replicationPolicy", source.replicationPolicy());
            set(connector, "topicFilter", source.topicFilter());
            set(connector, "heartbeatsReplicationEnabled", source.getBoolean("heartbeats.replication.enabled"));
            for (String topic : topics) {
                if (connector.shouldReplicateTopic(topic)) System.out.println(flow + "topic " + topic + " as " + connector.formatRemoteTopic(topic));
            }
            Map<String, Object> consumer = source.sourceConsumerConfig("test");
            System.out.println(flow + "start " + consumer.get("auto.offset.reset"));
            System.out.println(flow + "isolation " + consumer.getOrDefault("isolation.level", "read_committed")); // Lockstep's default
            System.out.println(flow + "replicas " + source.replicationFactor());
            System.out.println(flow + "acls " + !source.syncTopicAclsInterval().isNegative());
            System.out.println(flow + "syncs " + source.offsetSyncsTopic() + " on " + source.offsetSyncsTopicLocation());
        } else if (keys.get("connector.class").endsWith("CheckpointConnector")) {
            MirrorCheckpointConfig checkpoint = new MirrorCheckpointConfig(keys);
            if (checkpoint.emitCheckpointsInterval().isNegative()) return;
            for (String group : groups) {
                if (checkpoint.groupFilter().shouldReplicateGroup(group)) System.out.println(flow + "group " + group);
            }
            System.out.println(flow + "checkpoints " + checkpoint.checkpointsTopic());
            System.out.println(flow + "commits " + !checkpoint.syncGroupOffsetsInterval().isNegative());
        }
    }

    static void set(Object object, String name, Object value) throws Exception {
        Field field = object.getClass().getDeclaredField(name);
        field.setAccessible(true);
        field.set(object, value);
    }
}
