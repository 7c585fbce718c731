import com.antithesis.sdk.Assert;
import com.antithesis.sdk.Random;
import com.fasterxml.jackson.databind.node.JsonNodeFactory;
import com.fasterxml.jackson.databind.node.ObjectNode;

/** Draws a number and makes three assertions. With the argument `fail`, the first one fails. */
public class App {
    public static void main(String[] args) {
        long number = Random.getRandom();
        System.out.println("draw " + number);
        ObjectNode details = JsonNodeFactory.instance.objectNode().put("draw", Long.toString(number));
        Assert.always(!args[0].equals("fail"), "the balance is never negative", details);
        Assert.sometimes(number % 2 == 0, "the draw is even", details);
        if (args.length > 1) {
            Assert.sometimes(true, "a refund happens", details);
        }
    }
}
