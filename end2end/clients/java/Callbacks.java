import java.lang.reflect.Proxy;
import java.util.Arrays;
import java.util.List;
import java.util.concurrent.BlockingDeque;
import java.util.concurrent.LinkedBlockingDeque;
import java.util.concurrent.TimeUnit;
import org.apache.mesos.Protos.Credential;
import org.apache.mesos.Scheduler;

/** A scheduler that only collects its callbacks, so that a test can wait for each in turn. */
final class Callbacks {
    static final Credential ANN = Credential.newBuilder().setPrincipal("ann").setSecret("long enough").build();

    private record Callback(String name, List<Object> arguments) {}

    private final BlockingDeque<Callback> received = new LinkedBlockingDeque<>();

    /** The callback that throws. */
    volatile String failing = "";

    final Scheduler scheduler = (Scheduler) Proxy.newProxyInstance(
        Callbacks.class.getClassLoader(), new Class<?>[] {Scheduler.class}, (proxy, method, arguments) -> {
            if (method.getName().equals(failing)) {
                throw new IllegalStateException("thrown on purpose");
            }
            received.add(new Callback(method.getName(), Arrays.asList(arguments)));
            return null;
        });

    /** Takes the oldest callback of this name, and returns the argument of this type. */
    <T> T next(String name, Class<T> type) throws InterruptedException {
        var others = new LinkedBlockingDeque<Callback>();
        while (true) {
            Callback callback = received.poll(90, TimeUnit.SECONDS);
            check(callback != null, "no " + name + ", only " + others);
            if (callback.name.equals(name)) {
                others.descendingIterator().forEachRemaining(received::addFirst);
                return callback.arguments.stream().filter(type::isInstance).map(type::cast).findFirst().orElseThrow();
            }
            others.add(callback);
        }
    }

    void expectError(String words) throws InterruptedException {
        String message = next("error", String.class);
        check(message.contains(words), message);
    }

    static void check(boolean isTrue, Object found) {
        if (!isTrue) {
            throw new AssertionError(found);
        }
    }

    static void same(Object found, Object wanted) {
        check(found.equals(wanted), "wanted " + wanted + ", found " + found);
    }
}
