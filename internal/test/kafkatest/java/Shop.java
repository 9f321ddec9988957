package com.example.shop;

import com.fasterxml.jackson.annotation.*;
import com.fasterxml.jackson.databind.*;
import java.io.*;
import java.math.BigDecimal;
import java.net.*;
import java.nio.charset.StandardCharsets;
import java.time.*;
import java.util.*;
import org.apache.kafka.common.header.internals.RecordHeaders;
import org.springframework.kafka.support.JacksonUtils;
import org.springframework.kafka.support.serializer.JsonDeserializer;
import org.springframework.kafka.support.serializer.JsonSerializer;

/** An application's classes, written and read by Spring Kafka. typed.go describes the input and output of "write" and "read". */
public class Shop {
    enum Gender { FEMALE, MALE, DIVERSE }
    enum Country { DE, FR, GB, US }
    enum Status { PENDING, PAID, SHIPPED, CANCELLED }
    enum BloodType { A_POS, A_NEG, B_POS, O_NEG }
    enum Tariff { TVOED, TVL, AVR }

    record Address(String street, String postalCode, String city, Country country) {}
    record Customer(long id, String firstName, String lastName, String email, String phone, LocalDate birthDate, Gender gender,
        Address address, LocalDateTime createdAt) {}

    record Driver(String name, @JsonFormat(pattern = "MM/dd/yyyy") LocalDate dob) {}
    record Policy(String policyNumber, String holderName, @JsonFormat(pattern = "dd.MM.yyyy") LocalDate dateOfBirth, Driver driver,
        @JsonFormat(pattern = "dd.MM.yyyy") LocalDate validFrom, Year licensedSince, YearMonth cardExpiry, Date signedAt, Instant updatedAt) {}

    record Payment(UUID id, @JsonFormat(shape = JsonFormat.Shape.STRING) BigDecimal amount, Currency currency, InetAddress clientIp,
        URL receiptUrl, byte[] signature, short installments, short payerAge) {}

    @JsonTypeInfo(use = JsonTypeInfo.Id.CLASS)
    sealed interface Method permits Card, Invoice {}
    record Card(String cardHolder, YearMonth expiry) implements Method {}
    record Invoice(Address billingAddress, LocalDate dueDate) implements Method {}
    record Item(String sku, int quantity, BigDecimal price) {}
    record Order(UUID orderId, long customerId, Status status, Method payment, List<Item> items) {}

    record Registered(UUID userId, String username, String email, LocalDate birthDate, Instant occurredAt) {}
    record Moved(UUID userId, Address newAddress, Instant occurredAt) {}
    record LoggedIn(UUID userId, InetAddress ipAddress, boolean success, Instant occurredAt) {}

    @JsonInclude(JsonInclude.Include.NON_NULL)
    record Employee(int id, String fullName, Date birthday, BloodType bloodType, LocalTime shiftStart, Duration weeklyHours,
        OffsetDateTime hiredAt, List<String> nicknames, Map<String, String> attributes, String note, Tariff tariff) {}

    record Person(String given, String family, String email, String phone, String login, String street, String city, String ip, LocalDate born) {}
    record Line(String topic, String key, String value, Map<String, String> headers) {}

    static final ObjectMapper JSON = JacksonUtils.enhancedObjectMapper();
    static final JsonSerializer<Object> SERIALIZER = new JsonSerializer<>();

    public static void main(String[] args) throws Exception {
        System.setProperty("jdk.net.hosts.file", "/dev/null"); // InetAddress would look up text that is no address
        var lines = new BufferedReader(new InputStreamReader(System.in, StandardCharsets.UTF_8)).lines().toList();
        var strict = deserializer(JacksonUtils.enhancedObjectMapper().enable(DeserializationFeature.FAIL_ON_MISSING_CREATOR_PROPERTIES));
        var withOptionalFields = deserializer(JSON);
        for (int i = 0; i < lines.size(); i++) {
            if (args[0].equals("write")) {
                write(i, JSON.readValue(lines.get(i), Person.class));
            } else {
                var line = JSON.readValue(lines.get(i), Line.class);
                print(read(line.topic.equals("employees") ? withOptionalFields : strict, line));
            }
        }
    }

    static JsonDeserializer<Object> deserializer(ObjectMapper mapper) {
        return new JsonDeserializer<>(mapper).trustedPackages("com.example.shop");
    }

    static Map<String, String> read(JsonDeserializer<Object> deserializer, Line line) {
        var headers = new RecordHeaders();
        line.headers.forEach((name, value) -> headers.add(name, value.getBytes(StandardCharsets.UTF_8)));
        try {
            return Map.of("class", deserializer.deserialize(line.topic, headers, line.value.getBytes(StandardCharsets.UTF_8)).getClass().getName());
        } catch (RuntimeException e) {
            return Map.of("error", (e.getCause() != null ? e.getCause() : e).toString());
        }
    }

    static void write(int i, Person p) throws Exception {
        var name = p.given + " " + p.family;
        var id = UUID.nameUUIDFromBytes(new byte[] {(byte) i});
        var at = Instant.parse("2025-03-04T05:06:07.123456Z").plusSeconds(100_003L * i);
        var local = LocalDateTime.ofInstant(at, ZoneOffset.UTC);
        var address = new Address(p.street + " " + (i + 1), String.valueOf(10115 + 131 * i), p.city, pick(Country.values(), i));
        var expiry = YearMonth.of(2028, 1).plusMonths(i);
        var amount = BigDecimal.valueOf(1999 + 317 * i, 2);
        send("customers", 1000 + i, new Customer(1000 + i, p.given, p.family, p.email, p.phone, p.born, pick(Gender.values(), i), address, local));
        send("policies", "POL-" + (70000 + i), new Policy("POL-" + (70000 + i), name, p.born, new Driver(name, p.born), local.toLocalDate(),
            Year.of(p.born.getYear() + 18), expiry, Date.from(at), at));
        send("payments", id, new Payment(id, amount, Currency.getInstance(i % 2 == 0 ? "EUR" : "USD"), InetAddress.getByName(p.ip),
            new URL("https://shop.example.org/receipts/" + p.login + "?n=" + i), name.getBytes(StandardCharsets.UTF_8), (short) (1 + i % 12),
            (short) (2025 - p.born.getYear())));
        send("orders", id, new Order(id, 1000 + i, pick(Status.values(), i),
            i % 2 == 0 ? new Card(name, expiry) : new Invoice(address, local.toLocalDate().plusDays(14)), List.of(new Item("SKU-" + i % 7, 1 + i % 3, amount))));
        send("user-events", id, pick(new Object[] {new Registered(id, p.login, p.email, p.born, at), new Moved(id, address, at),
            new LoggedIn(id, InetAddress.getByName(p.ip), i % 2 == 0, at)}, i));
        send("employees", 500 + i, new Employee(500 + i, name, Date.from(p.born.atStartOfDay(ZoneOffset.UTC).toInstant()), pick(BloodType.values(), i),
            LocalTime.of(6 + i % 8, 30), Duration.ofHours(20 + i % 20), at.atOffset(ZoneOffset.ofHours(1)), List.of(p.login), Map.of("deputy", p.family),
            i % 3 == 0 ? "Call " + p.given + " on " + p.phone : null, i % 2 == 0 ? pick(Tariff.values(), i) : null));
    }

    static <T> T pick(T[] values, int i) {
        return values[i % values.length];
    }

    static void send(String topic, Object key, Object value) throws IOException {
        var headers = new RecordHeaders();
        var line = new Line(topic, key.toString(), new String(SERIALIZER.serialize(topic, headers, value), StandardCharsets.UTF_8), new TreeMap<>());
        headers.forEach(h -> line.headers.put(h.key(), new String(h.value(), StandardCharsets.UTF_8)));
        print(line);
    }

    static void print(Object o) throws IOException {
        System.out.println("> " + JSON.writeValueAsString(o));
    }
}
