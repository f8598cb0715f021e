import java.util.List;
import org.apache.mesos.MesosSchedulerDriver;
import org.apache.mesos.Protos.*;

/** Uses what the jars after 1.4 have added, against the master that its argument names. */
final class Roles {
    /** Constraints for the role `x`, without any groups. */
    private static final byte[] CONSTRAINTS = {0x0a, 5, 0x0a, 1, 'x', 0x12, 0};

    public static void main(String[] arguments) throws Exception {
        var callbacks = new Callbacks();
        var framework = FrameworkInfo.newBuilder().setUser("").setName("roles").addRoles("a").addRoles("b");
        framework.addCapabilitiesBuilder().setType(FrameworkInfo.Capability.Type.MULTI_ROLE);
        var driver = new MesosSchedulerDriver(
            callbacks.scheduler, framework.build(), List.of("a", "b"), arguments[0], Callbacks.ANN);
        driver.start();
        framework.setId(callbacks.next("registered", FrameworkID.class));

        // The only agent goes to the only role that is not suppressed.
        driver.reviveOffers(List.of());
        driver.reviveOffers(List.of("b"));
        OfferID offer = offerFor("b", callbacks);
        driver.suppressOffers(List.of("b"));
        driver.declineOffer(offer, Filters.newBuilder().setRefuseSeconds(0).build());
        driver.updateFramework(framework.addRoles("c").build(), List.of("a", "b"));
        offerFor("c", callbacks);

        driver.updateFrameworkWithConstraints(
            framework.build(), List.of(), new MesosSchedulerDriver.OfferConstraints(CONSTRAINTS));
        Callbacks.same(driver.join(), Status.DRIVER_ABORTED);
        callbacks.expectError("'x'");
        driver.stop(false);
    }

    private static OfferID offerFor(String role, Callbacks callbacks) throws Exception {
        Offer offer = (Offer) callbacks.next("resourceOffers", List.class).get(0);
        Callbacks.same(offer.getAllocationInfo().getRole(), role);
        return offer.getId();
    }
}
