package upgrade

import (
	"fmt"
	"math/rand/v2"
	"strings"
)

// edgeNumbers are where processors differ: the sign of a NaN, conversions of floats that do not fit an integer,
// subnormals, and fused multiply-add.
var edgeNumbers = strings.Fields(`0 -0 1 -1 0.1 -2.5 0.3333333333333333 37.7749 709.9 5e-324 1e-310 1e-40 2147483648 -2147483649
	4294967296.5 9007199254740993 9223372036854775807 -9223372036854775808 1e19 -1e19 3.5e38 1e300 1.7976931348623157e308 inf -inf nan`)

// numericTemplates are commands in which % is a key and <n> is a number.
var numericTemplates = []string{
	"SET % 0.1; INCRBYFLOAT % <n>; INCRBYFLOAT % <n>; HINCRBYFLOAT %h f <n>; HINCRBYFLOAT %h f <n>",
	"ZADD % <n> a <n> b; ZINCRBY % <n> a; ZADD %b <n> a; ZUNIONSTORE %u 2 % %b WEIGHTS <n> <n>; ZINTERSTORE %i 2 % %b WEIGHTS <n> <n> AGGREGATE MAX",
	"RPUSH % <n> <n> <n>; SORT % STORE %s",
	`GEOADD % <n> <n> a 10.75 59.91 b; ZADD % <n> c; GEODIST % a c; GEOPOS % a c; GEOHASH % a c;
		GEOSEARCHSTORE %r % FROMMEMBER b BYRADIUS <n> km STOREDIST; GEOSEARCHSTORE %b % FROMLONLAT <n> <n> BYBOX <n> <n> km STOREDIST`,
	"PFADD % <n> <n>; PFADD %b <n>; PFMERGE %m % %b; PFCOUNT %; PFCOUNT %m",
	`ZADD % <n> a <n> b 1 c; PICK % COUNT 2; PICK % RANDOM; PICK % HASH <n>; PICK % LEAST PX 3600000; PICK % HASH <n> BOUND 125 PX 3600000;
		PICKINFO % FULL`,
	"CL.THROTTLE % <n> <n> 3600 <n>; CL.THROTTLE % 5 1 <n>; LOCK %l owner <n>; SCHEDULE %q job DELAY <n> EVERY 3600000",
}

// numericExpressions are Lua, of the numbers a and b.
var numericExpressions = strings.Split(`a+b; a-b; a*b; a*b+a; a/b; a%b; a^b; -a; a..''; math.abs(a); math.floor(a); math.ceil(a); math.sqrt(a);
	math.exp(a); math.log(a); math.log10(a); math.sin(a); math.cos(a); math.tan(a); math.asin(a); math.acos(a); math.atan(a); math.atan2(a,b);
	math.sinh(a); math.cosh(a); math.tanh(a); math.deg(a); math.rad(a); math.fmod(a,b); math.modf(a); math.frexp(a); math.ldexp(a,b);
	math.min(a,b); math.max(a,b); math.randomseed(a) or math.random(b); bit.tobit(a); bit.lshift(a,b); bit.tohex(a,b); bit.bxor(a,b);
	string.format('%d %x %u',a,a,b); string.format('%c',a); string.format('%g %.3f %e',a,b,a); string.sub('abcdef',a,b); string.byte('abc',a,b);
	string.char(a); select(a,1,2); ({1,2})[a]; tonumber('11',a); cjson.encode({a}); cjson.encode({[a]=b}); cmsgpack.pack(a,{[a]=b}); cmsgpack.pack(a);
	struct.pack('d',a); struct.pack('f',a); struct.pack('i4I8b',a,a,b); struct.unpack('f',struct.pack('f',a)); redis.call('ECHO',a)`, ";")

// numericScript evaluates an expression for each pair of its arguments and of more NaNs: those that the processor
// makes, and a quiet and a signaling one with a payload. It stores a digest of the results as text and as bits.
// Up to feature version 8, only the bit library shows the payload of a NaN, and only with math.log its sign.
const numericScript = `local function f(a, b) return %s end
	local numbers = {0/0, -(0/0), (struct.unpack('>d', '\127\248\0\0\0\0\0\5')), (struct.unpack('>d', '\255\240\0\0\0\0\0\9'))}
	for _, text in ipairs(ARGV) do numbers[#numbers+1] = tonumber(text) end
	local results = {}
	for _, a in ipairs(numbers) do
		for _, b in ipairs(numbers) do
			for _, result in ipairs({pcall(f, a, b)}) do
				results[#results+1] = tostring(result)
				if type(result) == 'number' then results[#results+1] = struct.pack('d', result) end
				if result ~= result then results[#results+1] = bit.tohex(result) .. bit.tohex(math.log(result)) end
			end
		end
	end
	return redis.call('SET', KEYS[1], redis.sha1hex(table.concat(results, ' ')))`

// numericCommands returns sequences of commands that calculate with edge cases, and store the results.
func numericCommands() (sequences [][][]string) {
	rng := rand.New(rand.NewPCG(1, 2))
	for i, template := range numericTemplates {
		var commands [][]string
		for round := range 100 {
			for command := range strings.SplitSeq(strings.ReplaceAll(template, "%", fmt.Sprintf("{numbers}%d:%d", i, round)), ";") {
				args := strings.Fields(command)
				for at, arg := range args {
					if arg == "<n>" {
						args[at] = oneOf(rng, []string{oneOf(rng, edgeNumbers), fmt.Sprint(rng.Float64() * 85), fmt.Sprint(rng.IntN(20_000))})
					}
				}
				commands = append(commands, args)
			}
		}
		sequences = append(sequences, commands)
	}
	for _, expression := range numericExpressions {
		expression = strings.TrimSpace(expression)
		eval := []string{"EVAL", fmt.Sprintf(numericScript, expression), "1", "{numbers}" + expression}
		sequences = append(sequences, [][]string{append(eval, edgeNumbers...)})
	}
	return sequences
}
